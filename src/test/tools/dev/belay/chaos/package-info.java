/**
 * {@code belay chaos}: injects random faults into a cluster with real guests and records what
 * clients observe. {@link dev.belay.judge} checks the resulting history.
 */
@NullMarked
package dev.belay.chaos;

import org.jspecify.annotations.NullMarked;
