# SPDX-License-Identifier: Apache-2.0
"""The comparison under keyed traffic: records of 1 KiB spread over many partitions.

    options   the command line
    command   the order of the trials
    cases     the combinations to measure
    trial     one case on one server, with the load programs of `clients`
    mixed, tls   the trials that have readers, commits or TLS
    results   the figures of all trials, as kept in JSON
    report, targets, plot   three views of the results
"""
