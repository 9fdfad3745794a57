"""Stores each report that it is sent as a file in a volume of Databricks."""

import io
import json
import os
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from databricks.sdk import WorkspaceClient

workspace = WorkspaceClient()


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        report = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        path = f"/Volumes/main/default/reports/{report['name']}.txt"
        try:
            workspace.files.upload(path, io.BytesIO(report["text"].encode()), overwrite=True)
        except OSError as error:  # The errors of the SDK and of Requests are all of this class.
            print("the upload failed:", error)
            self.send_response(502)
        else:
            self.send_response(201)
        self.send_header("Content-Length", "0")
        self.end_headers()


ThreadingHTTPServer((os.environ.get("BIND", ""), int(os.environ.get("PORT", "8000"))), Handler).serve_forever()
