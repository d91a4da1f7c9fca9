/** A test cluster of real nodes on one machine, each in its own network namespace. */
@NullMarked
package dev.belay.lab;

import org.jspecify.annotations.NullMarked;
