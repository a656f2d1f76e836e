"""What the scripts of the labs share: options, the choice of cases, installation, and the line for each result."""


class Miss(Exception):
    """patrolint gave a wrong answer, or the servers did not do what it says."""


def expect(holds, otherwise):
    if not holds:
        raise Miss(otherwise)
