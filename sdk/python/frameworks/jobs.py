"""A Celery application whose broker is the folder `queue`."""

from celery import Celery

import application

app = Celery("jobs", broker="filesystem://")
app.conf.broker_transport_options = {"data_folder_in": "queue", "data_folder_out": "queue"}
record = app.task(application.record)
