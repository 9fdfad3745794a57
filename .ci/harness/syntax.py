"""Syntax trees of Rust files."""

from collections.abc import Iterator
from functools import cache
from typing import Any, TypeAlias

from . import tools

# A node of tree-sitter, which is installed only when a script runs.
Node: TypeAlias = Any


@cache
def parse(source: bytes) -> Node:
    return tools.rust_parser().parse(source).root_node


def descendants(node: Node) -> Iterator[Node]:
    for child in node.named_children:
        yield child
        yield from descendants(child)


def enclosing(node: Node, *kinds: str) -> Node:
    """The node itself or its nearest ancestor of one of these kinds, or None."""
    while node and node.type not in kinds:
        node = node.parent
    return node


def lines(node: Node) -> range:
    """The numbers of a node's lines, counted from 1."""
    return range(node.start_point[0] + 1, node.end_point[0] + 2)


def items(source: bytes) -> Iterator[tuple[str, Node]]:
    """Each module, impl and function that has a body, with its attributes and header as one line."""
    for node in descendants(parse(source)):
        if node.type in ("mod_item", "impl_item", "function_item") and (body := node.child_by_field_name("body")):
            header = source[node.start_byte : body.start_byte]
            before = node.prev_sibling
            while before and before.type in ("attribute_item", "line_comment"):
                if before.type == "attribute_item":
                    header = before.text + b" " + header
                before = before.prev_sibling
            yield " ".join(header.decode().split()), node


def macro_functions(source: bytes) -> Iterator[tuple[str, range]]:
    """The header and the lines of each function inside a macro, where the parser sees only tokens."""
    for tree in descendants(parse(source)):
        if tree.type != "token_tree":
            continue
        keyword = None
        for token in tree.children:
            if token.type == "fn":
                keyword = token
            elif keyword and token.text.startswith(b"{"):
                header = source[keyword.start_byte : token.start_byte].decode()
                yield " ".join(header.split()), range(lines(keyword).start, lines(token).stop)
                keyword = None
