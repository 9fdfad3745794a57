"""A follower of the settled sessions, as src/core/spec/netting.md describes it."""

import json
import random
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

from api import request
from deployment import Deployment

# Where the callers leave their follower for the audit.
FOLLOWED = Path("followed.json")


class Settled(NamedTuple):
    number: int
    id: str
    # The keys of the movements that were not posted.
    rejected: list[str]


@dataclass
class Follower:
    cursor: str = "0"
    sessions: list[Settled] = field(default_factory=list)

    @staticmethod
    def load() -> "Follower":
        cursor, sessions = json.loads(FOLLOWED.read_text())
        return Follower(cursor, [Settled(*session) for session in sessions])

    def save(self) -> None:
        FOLLOWED.write_text(json.dumps([self.cursor, self.sessions]))

    def poll(self, deployment: Deployment) -> bool:
        """Asks any node once, and returns whether the follower is at the end of the feed."""
        parameter = "after" if deployment.configured.is_before_0_1_2 else "cursor"
        host = random.choice(deployment.hosts)
        response = request(deployment, host, "GET", f"/netting/settled?{parameter}={self.cursor}")

        if response.code == "HISTORY.CHANGED":
            resume = response.body.get("detail", {}).get("resume", 0)
            self.sessions = [session for session in self.sessions if session.number <= resume]
            self.cursor = str(resume)
        elif response.status == 200:
            for session in response.body["sessions"]:
                rejected = [movement["key"] for movement in session["report"]["rejected"]]
                self.sessions.append(Settled(session["number"], session["session"], rejected))
            self.cursor = str(response.body.get("cursor", response.body["next"]))

        return response.status == 200 and not response.body["sessions"]
