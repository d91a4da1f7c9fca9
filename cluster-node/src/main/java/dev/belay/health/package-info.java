/** Sensors that read hardware health from the kernel and from SMART. */
@NullMarked
package dev.belay.health;

import org.jspecify.annotations.NullMarked;
