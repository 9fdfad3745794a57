import logging
import os

import radicale

if radicale.VERSION.startswith("1."):
    application = radicale.Application()
else:
    from radicale import config

    application = radicale.Application(config.load([os.environ["RADICALE_CONFIG"]]), logging.getLogger("radicale"))
