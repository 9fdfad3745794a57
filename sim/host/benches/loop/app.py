from collections.abc import Callable


def app(_request: object, respond: Callable[[str, list[tuple[str, str]]], object]) -> list[bytes]:
    respond("200 OK", [])
    return [b"ok"]
