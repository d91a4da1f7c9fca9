/**
 * Access to a running guest through its agent, console and screen, and detection of its failures.
 */
@NullMarked
package dev.belay.qemu.guest;

import org.jspecify.annotations.NullMarked;
