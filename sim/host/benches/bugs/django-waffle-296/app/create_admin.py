import django
from django.contrib.auth import get_user_model

django.setup()
users = get_user_model().objects
if not users.filter(username="admin").exists():
    users.create_superuser("admin", "admin@example.com", "correct-horse-1")
