// The tests that also run in Firefox: those of the editor's tabs, and of reading and writing rows.
import { closeBrowser } from './browser';
import './tabs';
import './reloading';
import { runCases } from './tap';

void runCases(process.argv[2] ?? '').finally(closeBrowser);
