//! Puts all small faults that it knows into source files at once, each behind a switch, and lists
//! them: `mutants DIRECTORY FILE... < NUMBERS-TO-LEAVE-OUT`. `mutants.py` beside it does the rest.
//!
//! A fault only inserts text, and no line: what is inside it can have faults of its own, and the
//! compiler's errors name the lines of the original.

#![allow(clippy::print_stdout, clippy::unwrap_used, reason = "a program for developers")]
#![allow(clippy::wildcard_enum_match_arm, reason = "few of syn's many kinds of items matter")]

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Read as _};
use std::ops::Range;

use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{BinOp, Expr, GenericArgument, Meta, PathArguments, ReturnType, Signature, Stmt, Type};

/// Types whose default is a plausible wrong answer.
const DEFAULTS: [&str; 19] = [
    "u8", "u16", "u32", "u64", "u128", "usize", "i8", "i16", "i32", "i64", "i128", "isize",
    "Option", "String", "Vec", "BTreeMap", "BTreeSet", "HashMap", "Duration",
];

fn main() {
    let mut arguments = std::env::args().skip(1);
    let directory = arguments.next().unwrap();
    let mut left_out = String::new();
    io::stdin().read_to_string(&mut left_out).unwrap();
    let left_out = left_out.split_whitespace().map(|number| number.parse().unwrap()).collect();
    let mut mutants = Mutants { left_out, ..Mutants::default() };
    for path in arguments {
        let full = format!("{directory}/{path}");
        let text = fs::read_to_string(&full).unwrap();
        let file = syn::parse_file(&text).unwrap();
        mutants.file = path;
        mutants.visit_file(&file);
        fs::write(full, mutants.apply_edits(&text)).unwrap();
    }
}

#[derive(Default)]
struct Mutants {
    count: usize,
    left_out: BTreeSet<usize>,
    file: String,
    function: String,
    /// What replaces which bytes of the file, in order.
    edits: Vec<(Range<usize>, String)>,
}

impl Mutants {
    /// Counts and prints a fault. Returns its number, unless it is left out.
    fn add(&mut self, place: &impl Spanned, what: &str) -> Option<usize> {
        let number = self.count;
        self.count += 1;
        if self.left_out.contains(&number) {
            return None;
        }
        let (start, end) = (place.span().start().line, place.span().end().line);
        let code = place.span().source_text().unwrap();
        let code = code.split_whitespace().collect::<Vec<_>>().join(" ");
        println!("{number}\t{}\t{start}\t{end}\t{}\t{what}\t{code}", self.file, self.function);
        Some(number)
    }

    fn before(&mut self, place: &impl Spanned, text: String) {
        let at = place.span().byte_range().start;
        self.edits.push((at..at, text));
    }

    fn after(&mut self, place: &impl Spanned, text: &str) {
        let at = place.span().byte_range().end;
        self.edits.push((at..at, text.to_owned()));
    }

    fn instead(&mut self, place: &impl Spanned, text: String) {
        self.edits.push((place.span().byte_range(), text));
    }

    fn apply_edits(&mut self, text: &str) -> String {
        let (mut result, mut from) = (String::new(), 0);
        for (place, new) in self.edits.drain(..) {
            assert!(from <= place.start, "{}: edits are not in order: {new}", self.file);
            result += text.get(from..place.start).unwrap();
            result += &new;
            from = place.end;
        }
        result + text.get(from..).unwrap()
    }

    fn visit_function(&mut self, signature: &Signature, body: &syn::Block) {
        if signature.constness.is_some() || signature.ident == "fmt" {
            return;
        }
        let outer = std::mem::replace(&mut self.function, signature.ident.to_string());
        for value in wrong_answers(&signature.output) {
            if let Some(number) = self.add(&signature.ident, &format!("returns {value}")) {
                let brace = body.brace_token.span.open();
                self.after(&brace, &format!("if crate::planted({number}) {{ return {value}; }}"));
            }
        }
        self.visit_block(body);
        self.function = outer;
    }

    /// Has a condition count as its opposite.
    fn negate(&mut self, condition: &Expr, what: &str) {
        let number = self.add(condition, what);
        if number.is_some() {
            self.before(condition, "((".to_owned());
        }
        visit::visit_expr(self, condition);
        if let Some(number) = number {
            self.after(condition, &format!(") != crate::planted({number}))"));
        }
    }

    /// Visits the condition of an `if` or of a match arm.
    fn visit_condition(&mut self, condition: &Expr) {
        match condition {
            Expr::Binary(_) | Expr::Let(_) => self.visit_expr(condition),
            _ => self.negate(condition, "takes the other branch"),
        }
    }

    /// Calls a function of `switch.rs` with both operands instead.
    fn swap(&mut self, whole: &Expr, operands: [&Expr; 2], between: Range<usize>, to: &str) {
        let number = self.add(whole, to);
        let (name, reference) = match to {
            "<" | "<=" | ">" | ">=" => ("compare", "&"),
            "-" | "+" => ("calculate", ""),
            _ => ("choose", ""),
        };
        if let Some(number) = number {
            let call = format!("crate::switch::{name}({number}, {to:?}, {reference}(");
            self.before(whole, call);
        }
        self.visit_expr(operands[0]);
        if number.is_some() {
            self.edits.push((between, format!("), {reference}(")));
        }
        self.visit_expr(operands[1]);
        if number.is_some() {
            // A method call has a parenthesis of its own.
            self.after(whole, if name == "choose" { ")" } else { "))" });
        }
    }

    /// Swaps `&&` and `||`.
    fn swap_logic(&mut self, whole: &syn::ExprBinary) {
        let is_and = matches!(whole.op, BinOp::And(_));
        let number = self.add(whole, if is_and { "`||` for `&&`" } else { "`&&` for `||`" });
        if number.is_some() {
            self.before(whole, "({ let left = ".to_owned());
        }
        self.visit_expr(&whole.left);
        if let Some(number) = number {
            let same = if is_and { "!=" } else { "==" };
            let right = format!("; if left {same} crate::planted({number}) {{");
            self.instead(&whole.op, right);
        }
        self.visit_expr(&whole.right);
        if number.is_some() {
            self.after(whole, "} else { left } })");
        }
    }
}

impl<'ast> Visit<'ast> for Mutants {
    fn visit_item(&mut self, item: &'ast syn::Item) {
        match item {
            syn::Item::Fn(item) if !is_for_tests(&item.attrs) => {
                self.visit_function(&item.sig, &item.block);
            }
            syn::Item::Mod(item) if !is_for_tests(&item.attrs) => visit::visit_item_mod(self, item),
            syn::Item::Impl(item) if !is_for_tests(&item.attrs) => {
                visit::visit_item_impl(self, item);
            }
            syn::Item::Trait(item) => visit::visit_item_trait(self, item),
            _ => {}
        }
    }

    fn visit_impl_item_fn(&mut self, item: &'ast syn::ImplItemFn) {
        if !is_for_tests(&item.attrs) {
            self.visit_function(&item.sig, &item.block);
        }
    }

    fn visit_trait_item_fn(&mut self, item: &'ast syn::TraitItemFn) {
        if let Some(body) = &item.default {
            self.visit_function(&item.sig, body);
        }
    }

    fn visit_stmt(&mut self, statement: &'ast Stmt) {
        let left_out = match statement {
            Stmt::Expr(
                Expr::MethodCall(_)
                | Expr::Call(_)
                | Expr::Try(_)
                | Expr::Await(_)
                | Expr::Assign(_)
                | Expr::Binary(_),
                Some(_),
            ) => self.add(statement, "leaves this out"),
            _ => None,
        };
        if let Some(number) = left_out {
            self.before(statement, format!("if !crate::planted({number}) {{"));
        }
        visit::visit_stmt(self, statement);
        if left_out.is_some() {
            self.after(statement, "}");
        }
    }

    fn visit_expr_if(&mut self, expression: &'ast syn::ExprIf) {
        if only_logs(expression) {
            self.visit_expr(&expression.cond);
        } else {
            self.visit_condition(&expression.cond);
        }
        self.visit_block(&expression.then_branch);
        if let Some((_, other)) = &expression.else_branch {
            self.visit_expr(other);
        }
    }

    fn visit_pat_guard(&mut self, arm: &'ast syn::PatGuard) {
        self.visit_condition(&arm.guard);
    }

    fn visit_expr(&mut self, expression: &'ast Expr) {
        match expression {
            Expr::Binary(binary) => {
                let between = binary.op.span().byte_range();
                let operands = [&*binary.left, &*binary.right];
                match binary.op {
                    BinOp::Eq(_) | BinOp::Ne(_) => {
                        self.negate(expression, "`!=` for `==`, or back");
                    }
                    BinOp::Lt(_) => self.swap(expression, operands, between, "<="),
                    BinOp::Le(_) => self.swap(expression, operands, between, "<"),
                    BinOp::Gt(_) => self.swap(expression, operands, between, ">="),
                    BinOp::Ge(_) => self.swap(expression, operands, between, ">"),
                    BinOp::Add(_) => self.swap(expression, operands, between, "-"),
                    BinOp::Sub(_) => self.swap(expression, operands, between, "+"),
                    BinOp::And(_) | BinOp::Or(_) if !has_let(expression) => {
                        self.swap_logic(binary);
                    }
                    _ => visit::visit_expr(self, expression),
                }
            }
            Expr::MethodCall(call) if call.method == "min" || call.method == "max" => {
                let to = if call.method == "min" { "max" } else { "min" };
                let Some(argument) = call.args.first() else {
                    return visit::visit_expr(self, expression);
                };
                let between =
                    call.receiver.span().byte_range().end..argument.span().byte_range().start;
                self.swap(expression, [&call.receiver, argument], between, to);
            }
            _ => visit::visit_expr(self, expression),
        }
    }

    fn visit_type(&mut self, _: &'ast Type) {}
    fn visit_attribute(&mut self, _: &'ast syn::Attribute) {}
    fn visit_expr_const(&mut self, _: &'ast syn::ExprConst) {}
    fn visit_expr_repeat(&mut self, _: &'ast syn::ExprRepeat) {}
}

/// Returns `true` if the condition decides only whether a line is logged.
fn only_logs(expression: &syn::ExprIf) -> bool {
    let logs = |statement: &Stmt| {
        let Stmt::Macro(statement) = statement else { return false };
        statement.mac.path.segments.first().is_some_and(|first| first.ident == "tracing")
    };
    expression.else_branch.is_none() && expression.then_branch.stmts.iter().all(logs)
}

/// Returns `true` if the condition binds names, so that it must stay as it is.
fn has_let(condition: &Expr) -> bool {
    match condition {
        Expr::Let(_) => true,
        Expr::Binary(binary) => has_let(&binary.left) || has_let(&binary.right),
        _ => false,
    }
}

fn is_for_tests(attributes: &[syn::Attribute]) -> bool {
    attributes.iter().any(|attribute| match &attribute.meta {
        Meta::Path(path) => path.is_ident("test"),
        Meta::List(list) => list.path.is_ident("cfg") && list.tokens.to_string().contains("test"),
        Meta::NameValue(_) => false,
    })
}

/// Returns what a function of this type could wrongly return.
fn wrong_answers(output: &ReturnType) -> Vec<String> {
    let ReturnType::Type(_, output) = output else { return vec!["()".to_owned()] };
    let Type::Path(path) = &**output else { return Vec::new() };
    let Some(last) = path.path.segments.last() else { return Vec::new() };
    let name = last.ident.to_string();
    if name == "bool" {
        return vec!["true".to_owned(), "false".to_owned()];
    }
    if DEFAULTS.contains(&name.as_str()) {
        return vec!["Default::default()".to_owned()];
    }
    let PathArguments::AngleBracketed(arguments) = &last.arguments else { return Vec::new() };
    let is_result = name.ends_with("Result");
    match arguments.args.first() {
        Some(GenericArgument::Type(Type::Tuple(unit))) if is_result && unit.elems.is_empty() => {
            vec!["Ok(())".to_owned()]
        }
        Some(GenericArgument::Type(inner)) if is_result => {
            let inner = ReturnType::Type(Default::default(), Box::new(inner.clone()));
            wrong_answers(&inner).iter().map(|value| format!("Ok({value})")).collect()
        }
        _ => Vec::new(),
    }
}
