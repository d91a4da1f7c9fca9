/**
 * Host-level utilities for settings, external commands, files and waiting. None of them depends on
 * a running QEMU.
 */
@NullMarked
package dev.belay.qemu.host;

import org.jspecify.annotations.NullMarked;
