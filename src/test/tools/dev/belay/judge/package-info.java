/**
 * Says from a history alone whether a cluster kept its promises. It shares nothing with what it
 * judges: no module of Belay, and the JDK only.
 */
@NullMarked
package dev.belay.judge;

import org.jspecify.annotations.NullMarked;
