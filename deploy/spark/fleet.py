"""Judges a fleet on Spark. The files part-* in OUTPUT, in the order of their names, are what one process prints with --fleet --format jsonl.

    spark-submit deploy/spark/fleet.py SHARDS OUTPUT check /mnt/captures
    spark-submit deploy/spark/fleet.py SHARDS OUTPUT predict crash /mnt/captures

Every executor needs the wheel of patrolint, and the captures at the same path.
"""
import json
import os
import sys

import patrolint
from pyspark import SparkContext, StorageLevel


def judge(shard, shards, arguments):
    # Spark runs a task on each processor.
    os.environ['RAYON_NUM_THREADS'] = '1'
    for place, line in enumerate(patrolint.fleet_lines(*arguments, f'--shard={shard}/{shards}')):
        yield (json.loads(line)['number'], place), line


def main(shards, output, *arguments):
    shards = int(shards)
    with SparkContext(appName='patrolint') as spark:
        lines = spark.parallelize(range(shards), shards).flatMap(lambda shard: judge(shard, shards, arguments))
        # Sorting reads them more than once.
        lines.persist(StorageLevel.DISK_ONLY).sortByKey().values().saveAsTextFile(output)


if __name__ == '__main__':
    if len(sys.argv) < 5:
        sys.exit(__doc__)
    main(*sys.argv[1:])
