import os

SECRET_KEY = "only-for-tests"
ALLOWED_HOSTS = ["*"]
ROOT_URLCONF = "app.urls"
INSTALLED_APPS = ["cacheops", "app"]
MIDDLEWARE = []
USE_I18N = False
CACHEOPS_REDIS = "redis://cache:6379/0"
CACHEOPS = {"app.*": {"ops": (), "timeout": 24 * 60 * 60}}
# The fix is an option of `cached_as`, which 4.1 rejects.
CACHED_AS_OPTIONS = {"keep_fresh": True} if os.environ.get("KEEP_FRESH") else {}
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.postgresql",
        "USER": "postgres",
        "NAME": "postgres",
        "HOST": "db",
        "PORT": "5432",
    }
}
LOGGING = {
    "version": 1,
    "disable_existing_loggers": False,
    "handlers": {"stderr": {"class": "logging.StreamHandler"}},
    "root": {"handlers": ["stderr"], "level": "ERROR"},
}
