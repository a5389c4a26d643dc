// All tests of the console. tests/wire/test_console_browser.py starts a server and runs this.
import { closeBrowser } from './browser';
import './decoders';
import './editor';
import './tabs';
import './explorer';
import './order';
import './sessions';
import './sessionless';
import './data';
import './rows';
import './reloading';
import './interruptions';
import './cells';
import './deletion';
import './long_values';
import './geometries';
import './scripts';
import './schema';
import './ddl';
import './operations';
import './access';
import './timeline';
import './origins';
import './dashboard';
import './history';
import { runCases } from './tap';

void runCases(process.argv[2] ?? '').finally(closeBrowser);
