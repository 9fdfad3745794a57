"""Calls AWS with the defaults of boto3. Run it only in a drill: elsewhere it would call the real services."""

import re
import uuid

import boto3  # type: ignore[import-not-found]


def call_s3() -> str:
    s3 = boto3.client("s3")

    # boto3 waits for `100 Continue`, and sends chunks with a checksum in a trailer. This body takes many TLS records.
    stored = s3.put_object(Bucket="invoices", Key="17.pdf", Body=bytes(300_000), Metadata={"customer": "ada"})
    assert re.fullmatch('"[0-9a-f]+"', stored["ETag"]), stored
    assert stored["VersionId"] == "17.pdf of ada", stored

    found = s3.get_object(Bucket="invoices", Key="17.pdf")
    assert found["Body"].read() == b"content of 17.pdf", found
    assert found["Metadata"] == {"host": "invoices.s3.eu-west-1.amazonaws.com"}, found
    return str(stored["ETag"])


def call_ses() -> None:
    sent = boto3.client("ses").send_email(
        Source="shop@example.com",
        Destination={"ToAddresses": ["ada@example.com"]},
        Message={"Subject": {"Data": "<Tea & cake>"}, "Body": {"Text": {"Data": "Thank you."}}},
    )
    assert sent["MessageId"] == "<Tea & cake> to ada@example.com", sent


def call_sqs() -> str:
    sqs = boto3.client("sqs")

    url = sqs.get_queue_url(QueueName="orders")["QueueUrl"]
    assert url == "https://sqs.eu-west-1.amazonaws.com/123456789012/orders", url

    sent = sqs.send_message(QueueUrl=url, MessageBody="order 17")
    assert uuid.UUID(sent["MessageId"]).version == 4, sent
    assert sent["SequenceNumber"] == "2", sent
    return str(sent["MessageId"])


def main() -> None:
    etag = call_s3()
    call_ses()
    message = call_sqs()
    print("verified", etag, message)


if __name__ == "__main__":
    main()
