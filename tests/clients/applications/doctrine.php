<?php
// Prepares PHPUnit for the suite of Doctrine DBAL in the current folder, against the server in the PG* variables.
require '/usr/share/php/Doctrine/DBAL/autoload.php';
require '/usr/share/php/Symfony/Component/Cache/autoload.php';

spl_autoload_register(function ($class) {
    $file = strtr(str_replace('Doctrine\\DBAL\\Tests', 'tests', $class), '\\', '/') . '.php';
    if (is_file($file)) {
        require $file;
    }
});

$GLOBALS['db_driver'] = 'pdo_pgsql';
$GLOBALS['db_host'] = getenv('PGHOST');
$GLOBALS['db_port'] = getenv('PGPORT');
$GLOBALS['db_user'] = getenv('PGUSER');
$GLOBALS['db_password'] = 'unused';
$GLOBALS['db_dbname'] = 'doctrine';
