"""Makes a replica set of the hosts in its argument, and waits until that takes writes."""

import sys

from pymongo import MongoClient

hosts = sys.argv[1].split(",")
config = {
    "_id": "rs0",
    "members": [{"_id": index, "host": host} for index, host in enumerate(hosts)],
    # With the defaults, 10 s and 2 s, the drill would have to be longer.
    "settings": {"electionTimeoutMillis": 2000, "heartbeatIntervalMillis": 500},
}
MongoClient(directConnection=True).admin.command("replSetInitiate", config)
MongoClient(hosts, replicaSet="rs0", w=len(hosts)).drill.create_collection("registers")
