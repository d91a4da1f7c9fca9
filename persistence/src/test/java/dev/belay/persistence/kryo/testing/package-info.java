/** Helpers for serialization tests, and the tests of those helpers. */
@NullMarked
package dev.belay.persistence.kryo.testing;

import org.jspecify.annotations.NullMarked;
