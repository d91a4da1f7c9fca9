/** Manages the Belay versions installed side by side on this machine. */
@NullMarked
package dev.belay.installed;

import org.jspecify.annotations.NullMarked;
