//! The expected hosts, orders and values are those of ansible-core 2.19.

use super::*;

const INI: &str = "\
lone
[cluster:children]
replica
primary # declared below
[primary]
db1:2222 zone=\"é 1\" port='5432' tags=\"{'nosync': True}\" # comment
[replica]
db[2:3]
[etcd]
e[08:10:2].[a:b]
[fd00::1]:22
fd00::2
[replica:vars]
ansible_group_priority = 0
mode = 0644
";

#[test]
fn reads_ini() {
    let inventory = Inventory::parse(&[("hosts", INI)]);
    assert_eq!(inventory.members("cluster"), ["db1", "db2", "db3"]);
    assert_eq!(inventory.members("etcd"), ["e08.a", "e08.b", "e10.a", "e10.b", "fd00::1", "fd00::2"]);
    assert_eq!(inventory.groups_of("lone"), ["all", "ungrouped"]);
    assert_eq!(inventory.groups_of("db2"), ["all", "cluster", "replica"]);
    assert_eq!(inventory.group_variables("replica").len(), 1);
    let variables: Vec<_> = (inventory.host_variables("db1").iter())
        .map(|InventoryVariable { entry: Entry { key, value, .. }, .. }| {
            format!("{key:?} {value:?} {}", &INI[value.span.start..value.span.end])
        })
        .collect();
    assert_eq!(variables[..3], ["\"ansible_port\" 2222 db1:2222", "\"zone\" \"é 1\" \"é 1\"", "\"port\" 5432 '5432'"]);
}

#[test]
fn reads_python_literals() {
    let cases = [
        ("5432 # port", "5432"),
        ("on # c", "\"on # c\""),
        ("true", "\"true\""),
        ("True", "true"),
        ("0644", "\"0644\""),
        ("10.0.0.1", "\"10.0.0.1\""),
        ("9.6", "9.6"),
        ("1,2", "[1, 2]"),
        ("'a\\n' \"b\"", "\"a\\nb\""),
        ("{'a': [None, (1,)]}", "{\"a\": [None, [1]]}"),
        ("{{ a }}", "\"{{ a }}\""),
    ];
    for (text, expect) in cases {
        assert_eq!(format!("{:?}", literal::parse(text)), expect, "{text}");
    }
}

#[test]
fn orders_groups_by_depth_priority_and_name() {
    let text = "all:\n  children:\n    a: {hosts: db, vars: {ansible_group_priority: 2}}\n    b: {hosts: db}\n    \
                c: {children: {_deep: {hosts: db}}}\n";
    assert_eq!(Inventory::parse(&[("hosts.yml", text)]).groups_of("db"), ["all", "b", "c", "a", "_deep"]);
}

#[test]
fn selects_hosts() {
    let inventory = Inventory::parse(&[("hosts", INI)]);
    let cases = [
        ("replica:primary", "db2 db3 db1"),
        ("!db2, cluster", "db1 db3"),
        ("all:&replica", "db2 db3"),
        ("cluster[-1]:cluster[0:1]", "db3 db1 db2"),
        ("cluster[1:]", "db2 db3"),
        ("e*.b", "e08.b e10.b"),
        ("~(db|lo)[1n]", "lone db1"),
        ("fd00::2", "fd00::2"),
        ("missing", ""),
    ];
    for (pattern, expect) in cases {
        assert_eq!(inventory.select(pattern).join(" "), expect, "{pattern}");
    }
}

#[test]
fn survives_cycles_and_huge_ranges() {
    let text = "[a:children]\nb\n[b:children]\na\nall\n[b]\nh[0:99999999999][a:z]\nlast\n";
    let inventory = Inventory::parse(&[("hosts", text)]);
    assert_eq!(inventory.hosts().len(), MAX_HOSTS);
    assert_eq!(inventory.groups_of("h0a"), ["all", "a", "b"]);
}

#[test]
fn tells_inventories_from_other_files() {
    let inventories = [
        ("hosts.example", "[db]\ndb1\n"),
        ("production", "db1 ansible_host=10.0.0.1\n"),
        ("inventories/prod/main.yml", "db:\n  hosts:\n    db1:\n"),
        ("pigsty.yml", "all:\n  children:\n    db: {hosts: {10.0.0.1: {a: !vault x}}}\n"),
    ];
    let others = [
        ("files/hosts", "127.0.0.1 localhost\n"),
        ("inventory/ansible.cfg", "[defaults]\ninventory = hosts\n"),
        ("inventory/pgbouncer.ini", "[databases]\n* = host=db\n"),
        ("inventory.service", "[Unit]\nDescription=x\n"),
        ("hosts.yml", "- hosts: all\n"),
        ("inventory/aws_ec2.yml", "plugin: aws_ec2\nall: {hosts: a}\n"),
        ("inventory.ini.j2", "[db]\ndb1\n"),
        ("inventory.ini", "[db]\n${name} ansible_host=${ip}\n"),
        ("inventory/group_vars/all.yml", "etcd:\n  hosts: a\n"),
        ("Makefile", "all:\n\ttrue\n"),
    ];
    for (path, text) in inventories {
        assert!(is_inventory(path, text, &Default::default()), "{path}");
    }
    for (path, text) in others {
        assert!(!is_inventory(path, text, &["db".to_owned(), "etcd".to_owned()].into()), "{path}");
    }
}
