"""A follower of the settled sessions, as docs/cluster/netting.md describes it."""

import random
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from api import request
from deployment import Deployment

# Where the callers leave their follower for the audit.
FOLLOWED = Path("followed.json")


@dataclass
class Follower:
    cursor: str = "0"
    # The number and the id of each session.
    sessions: list[list[Any]] = field(default_factory=list)

    def poll(self, deployment: Deployment) -> bool:
        """Asks any node once, and returns whether the follower is at the end of the feed."""
        # Releases before 0.1.2 know no cursor.
        parameter = "cursor" if "--repair" in deployment.configured.flags else "after"
        host = random.choice(deployment.hosts)
        response = request(deployment, host, "GET", f"/netting/settled?{parameter}={self.cursor}")

        if response.code == "HISTORY.CHANGED":
            resume = response.body.get("detail", {}).get("resume", 0)
            self.sessions = [session for session in self.sessions if session[0] <= resume]
            self.cursor = str(resume)
        elif response.status == 200:
            self.sessions += [[session["number"], session["session"]] for session in response.body["sessions"]]
            self.cursor = str(response.body.get("cursor", response.body["next"]))

        return response.status == 200 and not response.body["sessions"]
