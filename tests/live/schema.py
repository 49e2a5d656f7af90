#!/usr/bin/python3 -B
"""Holds JSON against its schema in docs/reference. A member that the schema does not describe is a mistake here.

usage: schema.py NAME FILE...      schema.py status tests/golden/status/healthy.json
"""

import json
import os
import sys

import jsonschema

SCHEMAS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "docs", "reference")


def without_others(schema):
    """The schema, but only with the members that it names. Readers have to accept others; here each must be described."""
    if isinstance(schema, list):
        return [without_others(part) for part in schema]
    if not isinstance(schema, dict):
        return schema
    closed = {name: without_others(part) for name, part in schema.items()}
    if isinstance(schema.get("properties"), dict) and "required" in schema:
        closed["additionalProperties"] = False
    return closed


def mistakes(name, value):
    """What is wrong with the value, one text each."""
    with open(os.path.join(SCHEMAS, f"{name}.schema.json"), encoding="utf-8") as file:
        schema = without_others(json.load(file))
    # Ubuntu 22.04 has jsonschema 3.2, which knows no later draft than 7.
    validator = getattr(jsonschema, "Draft202012Validator", jsonschema.Draft7Validator)(schema)
    validator.check_schema(schema)
    return [f"{'.'.join(str(part) for part in error.absolute_path) or 'all of it'}: {error.message}"
            for error in validator.iter_errors(value)]


def main():
    name, *files = sys.argv[1:]
    failed = False
    for path in files:
        with open(path, encoding="utf-8") as file:
            for mistake in mistakes(name, json.load(file)):
                failed = True
                print(f"{path}: {mistake}", file=sys.stderr)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
