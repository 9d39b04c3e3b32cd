import{a,b,c}from"./chunk-PJCZKU4B.js";import"./chunk-ER6G6U2N.js";export{a as checkEvidence,b as evidenceHtml,c as evidenceKey};
