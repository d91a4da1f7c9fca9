/**
 * Host-level utilities: settings, external commands, files and waiting. Independent of any running
 * QEMU.
 */
@NullMarked
package dev.belay.qemu.host;

import org.jspecify.annotations.NullMarked;
