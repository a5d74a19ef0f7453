//! Every public item of the library in the last release. A break is a compile error.
#![expect(dead_code, reason = "most checks only have to compile")]

/// Checks that functions take these arguments and return this type, and which are `const`. A
/// lifetime parameter follows the name.
macro_rules! functions {
    ($($($word:ident)+ $(:: $method:ident)? $(, $life:lifetime)?
        ($($argument:ident: $type:ty),*) -> $result:ty;)*) => {$(
        functions!(@ [$($word)+ $(:: $method)?] [$($life)?] ($($argument: $type),*) $result);
    )*};
    (@ [fn $path:path] $($rest:tt)*) => { functions!(@@ [] $path, $($rest)*); };
    (@ [const fn $path:path] $($rest:tt)*) => { functions!(@@ [const] $path, $($rest)*); };
    (@@ [$($const:tt)?] $path:path, [$($life:tt)?] ($($argument:ident: $type:ty),*) $result:ty) => {
        const _: () = {
            $($const)? fn call<$($life)?>($($argument: $type),*) -> $result {
                $path($($argument),*)
            }
        };
    };
}

/// Checks that structs and variants are made from exactly these fields.
macro_rules! constructors {
    ($($($path:ident)::+ $({ $($field:ident: $type:ty),* })? $(($($item:ty),*))?;)*) => {$(
        const _: () = {
            fn make() {
                let _ = $($path)::+ $({ $($field: any::<$type>()),* })? $(($(any::<$item>()),*))?;
            }
            fn any<T>() -> T {
                unreachable!()
            }
        };
    )*};
}

/// Checks that a `match` on these variants needs no other arm.
macro_rules! exhaustive {
    ($($enum:ident: $($variant:ident),*;)*) => {$(
        const _: fn() = || {
            let _ = |value| match value { $($enum::$variant { .. } => {})* };
        };
    )*};
}

/// Checks that types implement traits.
macro_rules! traits {
    ($($($type:ty),*: [$($bound:tt)*];)*) => {$(
        const _: () = {
            const fn implements<T: $($bound)*>() {}
            $(implements::<$type>();)*
        };
    )*};
}

mod keyring;
mod profile;
mod token;
