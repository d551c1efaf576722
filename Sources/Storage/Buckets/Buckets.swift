// SPDX-License-Identifier: Apache-2.0

// The interface to object storage.
//
// `Bucket` has the four calls that Cordwood makes: PUT, GET, DELETE and a listing. Failures are
// reported as `BucketError`, whose reason names the setting or condition at fault.
//
// ObjectStore implements the interface with S3's protocol, and the simulator in memory, with faults.
