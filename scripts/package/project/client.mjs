import { connect } from '@quorate/client';

connect('http://127.0.0.1:1').close();
