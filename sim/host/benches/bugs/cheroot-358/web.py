"""Serves the shop's opening hours over HTTPS."""

from wsgiref.types import StartResponse, WSGIEnvironment

from cheroot.ssl.builtin import BuiltinSSLAdapter
from cheroot.wsgi import Server

PAGE = b"We are open from nine to six, Monday to Saturday.\n"


def application(_environ: WSGIEnvironment, start_response: StartResponse) -> list[bytes]:
    start_response("200 OK", [("Content-Type", "text/plain"), ("Content-Length", str(len(PAGE)))])
    return [PAGE]


server = Server(("0.0.0.0", 8443), application)
server.ssl_adapter = BuiltinSSLAdapter("certificate.pem", "key.pem")
server.safe_start()
