"""Rewrites sources so that each mutant can be switched on at run time.

A switch only inserts text before and after the original code. So switches nest, and with all of them off the program
is the original one.
"""

from dataclasses import dataclass
from pathlib import Path

from . import syntax
from .listing import Mutant
from .scratch import Files
from .syntax import Node

LOGICAL = {"&&", "||"}
ARITHMETIC = {"+", "-", "*", "/", "%", "<<", ">>", "&", "|", "^"}


class Unusable(Exception):
    """A mutant that cannot be played. The message says why."""


@dataclass(frozen=True)
class Switch:
    mutant: Mutant
    start: int
    end: int
    before: str
    after: str


def switch(mutant: Mutant, source: bytes) -> Switch:
    on = f'crate::mutant::on("{mutant.name}")'
    node = syntax.parse(source).descendant_for_byte_range(mutant.start, mutant.end)
    function = syntax.enclosing(node, "function_item", "const_item", "static_item", "const_block", "array_type")
    if not function or function.type != "function_item":
        raise Unusable("is in a constant: it cannot be switched at run time")

    match mutant.genre:
        case "FnValue":
            return function_switch(mutant, function, on)
        case "MatchArm":
            # The arms that cargo-mutants deletes have no guard.
            last = syntax.parse(source).descendant_for_byte_range(mutant.end - 1, mutant.end)
            pattern = syntax.enclosing(last, "match_arm").child_by_field_name("pattern")
            # From `match` on, which is where the compiler reports that a case is no longer covered.
            start = syntax.enclosing(pattern, "match_expression").start_byte
            return Switch(mutant, start, pattern.end_byte, "", f" if !{on}")
        case "MatchArmGuard":
            expression = node
        case "BinaryOperator":
            expression = regrouped_by(node)
        case "UnaryOperator":
            expression = node.parent
        case "StructField":
            expression = syntax.enclosing(node, "struct_expression")
        case _:
            raise NotImplementedError(f"no switch for the genre {mutant.genre}: {mutant.description}")

    left = source[expression.start_byte : mutant.start].decode()
    right = source[mutant.end : expression.end_byte].decode()
    before = f"(if {on} {{ ({left}{mutant.replacement}{right}) }} else {{ ("
    return Switch(mutant, expression.start_byte, expression.end_byte, before, ") })")


def function_switch(mutant: Mutant, function: Node, on: str) -> Switch:
    body = function.child_by_field_name("body")
    returned = function.child_by_field_name("return_type")
    if returned and returned.text.startswith(b"impl Iterator"):
        # The two iterators differ in type, so they are chained, and only one of them is created.
        before = f"{on}.then(|| {mutant.replacement}).into_iter().flatten().chain((!{on}).then(move || {{"
        after = "}).into_iter().flatten())"
    else:
        before = f"if {on} {{ return {mutant.replacement}; }}"
        after = ""
    return Switch(mutant, body.start_byte + 1, body.end_byte - 1, before, after)


def regrouped_by(operator: Node) -> Node:
    """The expression whose meaning changes with this operator, since its replacement may have another precedence."""
    family = next((family for family in (LOGICAL, ARITHMETIC) if operator.type in family), set())
    node = operator.parent
    while node.parent.type == "binary_expression" and node.parent.child_by_field_name("operator").type in family:
        node = node.parent

    if family == LOGICAL and "let_chain" in (node.type, node.parent.type):
        raise Unusable("does not compile: `||` in a let chain")
    return node


def rewritten(files: Files, switches: list[Switch]) -> tuple[Files, dict[Mutant, range]]:
    """The files with these switches, and the bytes that each switch spans in its new file."""
    files = files.copy()
    spans: dict[Mutant, range] = {}
    for path in {each.mutant.file for each in switches}:
        files[path], spans_here = insert(files[path], [each for each in switches if each.mutant.file == path])
        spans |= spans_here

    features = b"#![no_std] #![feature(core_intrinsics, const_eval_select)]"
    files["src/core/lib.rs"] = files["src/core/lib.rs"].replace(b"#![no_std]", features) + b"pub mod mutant;\n"
    files["src/core/mutant.rs"] = Path(__file__).with_name("mutant.rs").read_bytes()
    files["src/runtime/lib.rs"] += b"use firedrill_core::mutant;\n"
    return files, spans


def insert(source: bytes, switches: list[Switch]) -> tuple[bytes, dict[Mutant, range]]:
    # At the same position, outer switches open first and close last.
    insertions = []
    for rank, each in enumerate(sorted(switches, key=lambda each: (each.start, -each.end)), start=1):
        insertions += [(each.start, rank, each.before, each.mutant), (each.end, -rank, each.after, each.mutant)]

    output = b""
    copied = 0
    starts: dict[Mutant, int] = {}
    spans = {}
    for position, _, text, mutant in sorted(insertions):
        output += source[copied:position]
        copied = position
        starts.setdefault(mutant, len(output))
        output += text.encode()
        spans[mutant] = range(starts[mutant], len(output))
    return output + source[copied:], spans
