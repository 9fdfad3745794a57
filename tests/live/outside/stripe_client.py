"""Calls Stripe with the library's defaults. Run it only in a drill: elsewhere it would call the real service."""

import re

import stripe  # type: ignore[import-not-found]


def main() -> None:
    stripe.api_key = "sk_test_dummy"

    ids = []
    for sequence, amount in enumerate([1200, 3400], start=1):
        order = f'"Zoë" & {amount}'
        charge = stripe.Charge.create(amount=amount, currency="eur", metadata={"order": order})
        assert re.fullmatch("ch_[0-9a-f]+", charge.id), charge
        assert (charge.amount, charge.currency, charge.metadata["order"]) == (amount, "eur", order), charge
        assert charge.metadata["sequence"] == str(sequence), "a charge has taken effect twice"
        ids.append(charge.id)
    assert ids[0] != ids[1], ids

    found = stripe.Charge.retrieve(ids[0])
    assert (found.id, found.status) == (ids[0], "succeeded"), found

    try:
        stripe.Refund.create(charge=ids[0])
    except stripe.CardError as error:
        assert (error.http_status, error.code, error.error.charge) == (402, "card_declined", ids[0]), error
    else:
        raise AssertionError("the refund was not declined")

    print("verified", *ids)


if __name__ == "__main__":
    main()
