"""Real servers of each kind of DCS, for a `Lab`. Each module has `STORES`: a name for each class or function that starts one."""


class Store:
    """What `Lab` and `every_store.py` need of a DCS. It is made from a `Servers`."""

    # Of Patroni's configuration, if it is the same on all nodes.
    section: dict

    def section_of(self, node):
        return self.section

    def variables(self):
        """The environment that Patroni, patronictl and patrolint need to reach the store."""
        return {}

    def keys(self, prefix):
        """Key below `/service/SCOPE/` → value, as they would be in etcd."""
        raise NotImplementedError

    def version(self):
        """What the server says that it is."""
        raise NotImplementedError

    def lose_majority(self, lab):
        """Ends so many servers that the store accepts no write."""
        raise NotImplementedError
