/**
 * A node's HTTP API, a thin layer over {@link dev.belay.admin.Admin}. It authenticates and
 * validates requests, and makes no decisions about VMs.
 */
@NullMarked
package dev.belay.http;

import org.jspecify.annotations.NullMarked;
