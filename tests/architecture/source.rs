//! Reads the production code: the files that a crate's `lib.rs` reaches by `mod` declarations,
//! without the items that only tests or fuzzers compile.

use std::collections::BTreeMap;
use std::fs;
use std::mem::take;
use std::path::Path;
use std::sync::LazyLock;

use proc_macro2::{Ident, TokenStream, TokenTree};
use syn::parse::{Parse, ParseStream};
use syn::spanned::Spanned as _;
use syn::visit::{self, Visit};
use syn::{Attribute, Item, Meta, UseTree, Visibility};

/// The names of a path: `["super", "listener", "open"]`.
pub(crate) type Names = Vec<String>;

/// A name, and the line it is declared at.
pub(crate) struct Place {
    pub(crate) name: String,
    pub(crate) line: usize,
}

/// One name that a `use` brings into a file.
pub(crate) struct Use {
    pub(crate) name: String,
    pub(crate) path: Names,
    /// `pub`, `pub(crate)` or `pub(super)`.
    pub(crate) re_exports: bool,
}

/// What one file contains.
#[derive(Default)]
pub(crate) struct Source {
    /// Below `src`: `token/mod.rs`.
    pub(crate) path: String,
    /// The module that the file is: `["token"]`.
    pub(crate) module: Names,
    /// Its text, up to its unit tests.
    pub(crate) code: String,
    pub(crate) lines: usize,
    pub(crate) types: Vec<Place>,
    pub(crate) uses: Vec<Use>,
    /// The paths that the code names, other than by `use`.
    pub(crate) paths: Vec<Names>,
    submodules: Vec<String>,
}

/// The production code of each crate, by the name of the crate.
pub(crate) static CRATES: LazyLock<BTreeMap<String, Vec<Source>>> = LazyLock::new(|| {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let read =
        |dir: &Path| read_all(&|path| fs::read_to_string(dir.join("src").join(path)).ok()).unwrap();
    let crates = fs::read_dir(root.join("crates")).unwrap().map(Result::unwrap);
    let crates = crates.map(|dir| (dir.file_name().into_string().unwrap(), read(&dir.path())));
    crates.chain([("jeton".to_owned(), read(root))]).collect()
});

/// Returns the production code of all crates.
pub(crate) fn all_sources() -> impl Iterator<Item = &'static Source> {
    CRATES.values().flatten()
}

/// Reads all files of production code. `read` returns the text of a file below `src`, if there is
/// one.
fn read_all(read: &dyn Fn(&str) -> Option<String>) -> Result<Vec<Source>, String> {
    let mut sources = Vec::new();
    let mut modules = vec![vec!["lib".to_owned()]];
    while let Some(module) = modules.pop() {
        let name = module.join("/");
        let paths = [format!("{name}.rs"), format!("{name}/mod.rs")];
        let found = paths.into_iter().find_map(|path| read(&path).map(|text| (path, text)));
        let (path, text) = found.ok_or_else(|| format!("src/{name}.rs is missing"))?;
        // The crate is the parent of its top-level modules.
        let module = if name == "lib" { Names::new() } else { module };
        let error =
            |error: syn::Error| format!("src/{path}:{}: {error}", error.span().start().line);
        let source = Source::parse(&path, module, &text).map_err(error)?;
        let below = |name: &String| [source.module.as_slice(), std::slice::from_ref(name)].concat();
        modules.extend(source.submodules.iter().map(below));
        sources.push(source);
    }
    sources.sort_by(|one, other| one.path.cmp(&other.path));
    Ok(sources)
}

/// Returns the given files as if they were all there is.
pub(crate) fn planted(files: &[(&str, &str)]) -> Vec<Source> {
    let text = |path: &str| files.iter().find(|(name, _)| *name == path).map(|(_, text)| *text);
    read_all(&|path| text(path).map(str::to_owned)).unwrap()
}

/// The items of a file that are compiled without tests, and the number of lines of the other items.
struct Production(Vec<Item>, usize);

impl Parse for Production {
    fn parse(input: ParseStream<'_>) -> syn::Result<Self> {
        input.call(Attribute::parse_inner)?;
        let mut production = Self(Vec::new(), 0);
        while !input.is_empty() {
            let attributes = input.fork().call(Attribute::parse_outer)?;
            let item: Item = input.parse()?;
            if is_for_tests(&attributes) {
                let span = item.span();
                production.1 += span.end().line - span.start().line + 1;
            } else {
                production.0.push(item);
            }
        }
        Ok(production)
    }
}

/// Returns `true` for `#[cfg(test)]`, `#[cfg(fuzzing)]`, `#[cfg(all(test, ..))]`, and for what also
/// the tests of other crates get.
fn is_for_tests(attributes: &[Attribute]) -> bool {
    attributes.iter().any(|attribute| match &attribute.meta {
        Meta::List(list) if list.path.is_ident("cfg") => {
            let condition = list.tokens.to_string().replace(' ', "");
            matches!(condition.as_str(), "test" | "fuzzing" | r#"any(test,feature="test-support")"#)
                || condition.starts_with("all(test,")
        }
        _ => false,
    })
}

/// The keywords before the name of a type. An alias in a macro may be that of an `impl`, and does
/// not count.
const TYPE_WORDS: [&str; 3] = ["struct", "enum", "trait"];

impl Source {
    /// Returns each path that the file imports or names, such as `std::fs::read`.
    pub(crate) fn named(&self) -> impl Iterator<Item = &Names> {
        self.uses.iter().map(|used| &used.path).chain(&self.paths)
    }

    fn parse(path: &str, module: Names, text: &str) -> syn::Result<Self> {
        let Production(items, test_lines) = syn::parse_str(text)?;
        let mut source = Self {
            path: path.to_owned(),
            module,
            code: text.split("#[cfg(test)]\nmod tests {").next().unwrap().to_owned(),
            lines: text.lines().count() - test_lines,
            ..Self::default()
        };
        for item in &items {
            match item {
                Item::Mod(item) if item.content.is_none() => {
                    source.submodules.push(item.ident.to_string());
                }
                Item::Type(item) => source.add_type(&item.ident),
                _ => {}
            }
            source.visit_item(item);
        }
        Ok(source)
    }

    fn add_type(&mut self, ident: &Ident) {
        self.types.push(Place { name: ident.to_string(), line: ident.span().start().line });
    }

    fn add_uses(&mut self, tree: &UseTree, prefix: &[String], re_exports: bool) {
        let mut add = |ident: &Ident, name: &Ident| {
            let mut path = prefix.to_vec();
            // `fields::{self}` brings in `fields`.
            let name = if ident == "self" { path.last().cloned() } else { Some(name.to_string()) };
            if ident != "self" {
                path.push(ident.to_string());
            }
            self.uses.extend(name.map(|name| Use { name, path, re_exports }));
        };
        match tree {
            UseTree::Path(tree) => {
                let prefix = [prefix, &[tree.ident.to_string()]].concat();
                self.add_uses(&tree.tree, &prefix, re_exports);
            }
            UseTree::Name(tree) => add(&tree.ident, &tree.ident),
            UseTree::Rename(tree) => add(&tree.ident, &tree.rename),
            UseTree::Glob(_) => panic!("src/{}: a glob import hides what is imported", self.path),
            UseTree::Group(tree) => {
                tree.items.iter().for_each(|tree| self.add_uses(tree, prefix, re_exports));
            }
        }
    }

    /// Adds the paths in the tokens of a macro or an attribute, also those in strings
    /// (`deserialize_with = "moment::from_rfc3339"`), and the types that a macro declares.
    fn add_tokens(&mut self, tokens: TokenStream) {
        let (mut path, mut colons) = (Names::new(), 0);
        for token in tokens {
            match token {
                TokenTree::Punct(punct) if punct.as_char() == ':' => {
                    colons += 1;
                    continue;
                }
                TokenTree::Ident(ident) => {
                    if path.last().is_some_and(|word| TYPE_WORDS.contains(&word.as_str())) {
                        self.add_type(&ident);
                    }
                    if colons != 2 {
                        self.paths.push(take(&mut path));
                    }
                    path.push(ident.to_string());
                }
                TokenTree::Group(group) => self.add_tokens(group.stream()),
                // The target of a log line is no import.
                TokenTree::Literal(literal) if literal.to_string().starts_with("\"jeton::") => {}
                TokenTree::Literal(literal) => {
                    let text = literal.to_string();
                    self.paths.push(text.trim_matches('"').split("::").map(String::from).collect());
                }
                TokenTree::Punct(_) => self.paths.push(take(&mut path)),
            }
            colons = 0;
        }
        self.paths.push(path);
    }
}

impl<'ast> Visit<'ast> for Source {
    fn visit_item(&mut self, item: &'ast Item) {
        match item {
            Item::Struct(item) => self.add_type(&item.ident),
            Item::Enum(item) => self.add_type(&item.ident),
            Item::Union(item) => self.add_type(&item.ident),
            Item::Trait(item) => self.add_type(&item.ident),
            _ => {}
        }
        visit::visit_item(self, item);
    }

    fn visit_impl_item_fn(&mut self, item: &'ast syn::ImplItemFn) {
        if !is_for_tests(&item.attrs) {
            visit::visit_impl_item_fn(self, item);
        }
    }

    fn visit_field(&mut self, field: &'ast syn::Field) {
        if !is_for_tests(&field.attrs) {
            visit::visit_field(self, field);
        }
    }

    fn visit_item_use(&mut self, item: &'ast syn::ItemUse) {
        let re_exports = !matches!(item.vis, Visibility::Inherited);
        self.add_uses(&item.tree, &[], re_exports);
    }

    fn visit_path(&mut self, path: &'ast syn::Path) {
        self.paths.push(path.segments.iter().map(|segment| segment.ident.to_string()).collect());
        visit::visit_path(self, path);
    }

    fn visit_macro(&mut self, called: &'ast syn::Macro) {
        self.add_tokens(called.tokens.clone());
        visit::visit_macro(self, called);
    }

    fn visit_attribute(&mut self, attribute: &'ast Attribute) {
        if let Meta::List(list) = &attribute.meta {
            self.add_tokens(list.tokens.clone());
        }
    }

    /// Skips `pub(in crate::ledger)`, which is not an import.
    fn visit_visibility(&mut self, _: &'ast Visibility) {}
}
