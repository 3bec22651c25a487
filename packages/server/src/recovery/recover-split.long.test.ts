/** Recoveries from one replica that has stopped at some step of a split, in virtual time. */
import { testStoppedAt } from './testing/stopped-split.js';

testStoppedAt('seal');
