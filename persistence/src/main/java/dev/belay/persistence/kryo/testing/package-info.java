/** Test support for persisted types, shared by all modules. */
@NullMarked
package dev.belay.persistence.kryo.testing;

import org.jspecify.annotations.NullMarked;
