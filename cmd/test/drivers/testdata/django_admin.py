"""Django's own admin site as a workload: "prepare" creates its tables and rows, and "browse" uses it."""
import datetime
import os
import sys

import django
from django.conf import settings

APPS = ("admin", "auth", "contenttypes", "sessions", "messages")
USERS = 30000

settings.configure(
    SECRET_KEY="test", ALLOWED_HOSTS=["*"], ROOT_URLCONF=__name__, USE_TZ=True, STATIC_URL="/static/",
    PASSWORD_HASHERS=["django.contrib.auth.hashers.MD5PasswordHasher"],
    INSTALLED_APPS=["django.contrib." + app for app in APPS],
    MIDDLEWARE=["django.contrib.sessions.middleware.SessionMiddleware", "django.contrib.auth.middleware.AuthenticationMiddleware",
                "django.contrib.messages.middleware.MessageMiddleware"],
    TEMPLATES=[{"BACKEND": "django.template.backends.django.DjangoTemplates", "APP_DIRS": True, "OPTIONS": {"context_processors": [
        "django.template.context_processors.request", "django.contrib.auth.context_processors.auth",
        "django.contrib.messages.context_processors.messages"]}}],
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "HOST": "127.0.0.1", "PORT": os.environ["DB_PORT"],
                           "NAME": "postgres", "USER": "postgres"}},
)
django.setup()

from django.contrib import admin
from django.contrib.admin.models import LogEntry
from django.contrib.auth.models import Group, Permission, User
from django.contrib.sessions.models import Session
from django.core.management import call_command
from django.test import Client
from django.urls import path
from django.utils import timezone

urlpatterns = [path("admin/", admin.site.urls)]


def prepare():
    call_command("migrate", verbosity=0)
    users = User.objects.bulk_create(User(username=f"user{i}", email=f"user{i}@example.com") for i in range(USERS))
    groups = Group.objects.bulk_create(Group(name=f"group{i}") for i in range(300))
    User.groups.through.objects.bulk_create(User.groups.through(user=u, group=groups[u.pk % 300]) for u in users)
    LogEntry.objects.bulk_create(LogEntry(user=u, object_id=str(u.pk), action_flag=1) for u in users)
    tomorrow = timezone.now() + datetime.timedelta(days=1)
    Session.objects.bulk_create(Session(session_key=f"{i:032}", expire_date=tomorrow) for i in range(USERS))
    User.objects.create_user("clerk", password="any", is_staff=True).user_permissions.set(Permission.objects.all())


def browse():
    client = Client()
    client.post("/admin/login/", {"username": "clerk", "password": "any"})
    for page in ("", "auth/user/", "auth/user/?q=user77", "auth/user/?groups__id__exact=7", "auth/user/?is_staff__exact=1",
                 "auth/user/77/change/", "auth/user/77/history/", "auth/user/77/delete/", "auth/group/", "auth/group/7/change/"):
        assert client.get("/admin/" + page).status_code == 200, page
    client.post("/admin/auth/group/7/change/", {"name": "renamed"})
    client.post("/admin/auth/user/78/delete/", {"post": "yes"})
    client.post("/admin/logout/")
    call_command("clearsessions")


{"prepare": prepare, "browse": browse}[sys.argv[1]]()
